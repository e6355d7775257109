/**
 * Splits a script into the words of its pipelines. Quotes are dropped, so that a command is found
 * inside any wrapper, such as `sh -c`, `chroot` or `nsenter`.
 */

export type Words = readonly string[]

/** A comment has its own line or a space after the `#`. */
const COMMENT = /^[ \t]*#.*$|[ \t]# .*$/gm

/** A command whose arguments are only text, and the pipe into a program that would run that text. */
const TEXT_COMMAND =
  /(?<![\w-])(?:echo|printf|logger|wall|which|command -v)[ \t](?:"[^"\n]*"|'[^'\n]*'|[^;&|>\n"']){0,1000}(\|[^;&|\n]{0,80}\b(?:sh|bash|at)\b)?/g

export const withoutComments = (script: string): string => script.replaceAll(COMMENT, '')

export function pipelinesOf(script: string): readonly Words[] {
  return withoutComments(script)
    .replaceAll(/\\\r?\n/g, ' ')
    .replaceAll(TEXT_COMMAND, (command, pipeToShell) => (pipeToShell === undefined ? '' : command))
    .split(/[;\n]|&&|\|\||&\s/)
    .map((pipeline) => pipeline.split(/[\s"'`\\()|&<>]+/).filter((word) => word !== ''))
}
