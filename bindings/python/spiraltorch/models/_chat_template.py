# SPDX-License-Identifier: AGPL-3.0-or-later
"""Renders a model's chat template, a Jinja template that comes with the model, in Jinja's sandbox."""
from __future__ import annotations

import datetime
import functools
import json
import re
import warnings
from typing import Any, Mapping, NoReturn

from ._source import Source, package

FILES = {"default": "chat_template.jinja", "tool_use": "additional_chat_templates/tool_use.jinja"}
_GENERATION_TAG = re.compile(r"(\{%[-+]?\s*)(end)?generation(\s*[-+]?%\})")  # only marks the assistant's tokens for training


def read_templates(source: Source, config: Mapping[str, Any]) -> dict[str, str]:
    """Return a model's templates "default" and "tool_use", if it has them. Their files override `config`, its tokenizer_config.json."""
    paths = {name: source.path(file, is_needed=False, warns=False) for name, file in FILES.items()}
    stored = config.get("chat_template") if paths["default"] is None else None
    if isinstance(stored, list):
        stored = {str(entry.get("name")): entry.get("template") for entry in stored if isinstance(entry, dict)}
    elif not isinstance(stored, dict):
        stored = {"default": stored}
    templates = {name: stored.get(name) if path is None else path.read_text(encoding="utf-8", errors="replace")
                 for name, path in paths.items()}
    return {name: template for name, template in templates.items() if isinstance(template, str)}


def _raise_exception(message: str) -> NoReturn:
    raise ValueError(message)


def _to_json(value: object, ensure_ascii: bool = False, indent: int | str | None = None, separators: tuple[str, str] | None = None,
             sort_keys: bool = False) -> str:
    """Unlike Jinja's filter, this keeps the order of keys and does not escape HTML."""
    return json.dumps(value, ensure_ascii=ensure_ascii, indent=indent, separators=separators, sort_keys=sort_keys)


@functools.lru_cache(maxsize=8)
def _compile(sandbox: Any, template: str) -> Any:
    """Templates are written for the options, filters and functions that transformers provides."""
    environment = sandbox.ImmutableSandboxedEnvironment(trim_blocks=True, lstrip_blocks=True, extensions=["jinja2.ext.loopcontrols"])
    environment.filters["tojson"] = _to_json
    environment.globals.update(raise_exception=_raise_exception, strftime_now=lambda pattern: datetime.datetime.now().strftime(pattern))
    template = _GENERATION_TAG.sub(lambda tag: tag[1] + ("endif" if tag[2] else "if true") + tag[3], template)
    return environment.from_string(template)


def render(template: str, messages: object, variables: Mapping[str, Any]) -> str:
    """Return the prompt for the assistant's next message."""
    if not isinstance(messages, (list, tuple)) or not messages:
        raise TypeError(f'messages: is {messages!r:.40}; expected a nonempty list such as [{{"role": "user", "content": "Hello"}}]')
    for number, message in enumerate(messages):
        if not isinstance(message, dict) or not isinstance(message.get("role"), str) or not {"content", "tool_calls"} & set(message):
            raise TypeError(f'messages: number {number} is {message!r:.60}; expected a dict with "role" and "content"')
    try:  # the sandbox would let a template call the methods of other objects
        data = json.loads(json.dumps({"add_generation_prompt": True, "tools": None, "documents": None, **variables, "messages": messages}))
    except (TypeError, ValueError) as error:
        raise TypeError(f"messages and variables: must be JSON data, with each tool as a JSON schema: {error}") from None
    if data["tools"] and "tools" not in template:
        warnings.warn("tools: the model's chat template does not use them, so they are not in the prompt; describe them in a message",
                      UserWarning, stacklevel=3)
    sandbox = package("jinja2.sandbox", "jinja2", "a chat template")
    try:
        return str(_compile(sandbox, template).render(data))
    except Exception as error:  # a template can raise anything
        raise ValueError(f"the model's chat template failed: {error}") from error
