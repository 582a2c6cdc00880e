/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * value_fft.h - the FFT as a tape operation (autograd.h), with gradients of every order. The spectra of a batch of signals:
 *
 *     st_fft_request request;
 *     st_fft_request_init(&request, ST_FFT_REAL, ST_F32, 2, (int64_t[]){batch, samples});
 *     st_value *spectra = st_value_fft(signals, &request);
 */
#ifndef SPIRALTORCH_VALUE_FFT_H
#define SPIRALTORCH_VALUE_FFT_H

#include "autograd.h"
#include "export.h"
#include "fft.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Transforms x as a request of the form ST_FFT_COMPLEX or ST_FFT_REAL describes (fft.h). x has the request's input extents and any
 * strides. Its dtype is the request's, or the complex one with such parts; a forward REAL transform needs the former. The result is a new
 * contiguous value with the output extents. It is real for an inverse REAL transform, and otherwise complex. The strides and bases of the
 * request's views are not read, and overflow gives infinities.
 *
 * On a GPU, f32 and c64 are queued without a wait, and can be recorded (recording.h). Double precision, and transforms beyond the device's
 * limits, fall back to the host (value_devices.h). The host plans every call, and uses up to request->threads of the tape's threads.
 *
 * Like other operations, it stores an error on the tape and returns the error value: ST_E_ARGUMENT, ST_E_MEMORY or ST_E_DEVICE.
 */
ST_API st_value *st_value_fft(st_value *x, const st_fft_request *request);

#ifdef __cplusplus
}
#endif

#endif
