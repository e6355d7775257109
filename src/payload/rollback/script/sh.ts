/**
 * POSIX shell as it is written, except that `\${` stands for the shell's own `${`. Operators paste
 * this text, so it has no tabs, and its comments are in the TypeScript around it.
 */
export const sh = ({ raw }: TemplateStringsArray, ...values: readonly string[]): string =>
  String.raw({ raw: raw.map((part) => part.replaceAll('\\${', '${')) }, ...values).trim()
