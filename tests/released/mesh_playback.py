# SPDX-License-Identifier: AGPL-3.0-or-later
"""Plays a recorded exchange of mesh messages. Each line of the file is "dialer" or "listener", and a frame in hexadecimal."""
VERSION_AND_KIND, SENDER_LIFE, ADDRESSEE_LIFE, PAYLOAD = slice(6), slice(32, 40), slice(48, 56), slice(176, None)


def play(path, agent):
    """Sends the dialer's frames to a listening agent, and returns its replies, which must have the recorded kinds and payloads."""
    import zmq

    life, replies = b"", []
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        socket.linger = 0
        socket.connect(agent.address)

        def receive(start):
            for _ in range(6000):
                agent.step()
                if socket.poll(10) and (frame := socket.recv_multipart()[-1]).startswith(start):
                    return frame
            raise AssertionError(f"no frame starts with {start}")

        for line in path.read_text(encoding="ascii").splitlines():
            side, _, digits = line.partition(" ")
            frame = bytearray.fromhex(digits)
            if side == "listener":
                replies.append(receive(bytes(frame[VERSION_AND_KIND])))
                life = replies[-1][SENDER_LIFE] or life
                assert replies[-1][PAYLOAD] == frame[PAYLOAD]
            else:
                if any(frame[ADDRESSEE_LIFE]):
                    frame[ADDRESSEE_LIFE] = life
                socket.send(frame)
    return replies
