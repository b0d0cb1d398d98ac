const lineEnd = /\r\n?|\n/g;

/** Converts all line ends to LF, as a textarea does. */
export function withLf(text: string): string {
  return text.replace(lineEnd, "\n");
}

/** The first line end in `text`, which new lines get too. */
export function lineEndOf(text: string): string {
  return /\r\n?|\n/.exec(text)?.[0] ?? "\n";
}

/**
 * Applies one edit in a textarea to `original`, whose line ends the textarea shows as LF. Only the changed
 * range is replaced, so all other line ends stay as they are. `caret` is the end of that range in `edited`.
 */
export function applyTextEdit(original: string, edited: string, caret: number): string {
  const before = withLf(original);
  let tail = 0;
  const tailMax = Math.min(before.length, edited.length - caret);
  while (tail < tailMax && before[before.length - 1 - tail] === edited[edited.length - 1 - tail]) tail++;
  let head = 0;
  const headMax = Math.min(before.length, edited.length) - tail;
  while (head < headMax && before[head] === edited[head]) head++;
  const [from, to] = [offsetIn(original, head), offsetIn(original, before.length - tail)];
  // A pasted replacement reuses the line ends that it replaces, in order.
  const replaced = original.slice(from, to).match(lineEnd) ?? [];
  const usual = lineEndOf(original);
  let line = 0;
  const inserted = edited.slice(head, edited.length - tail).replace(/\n/g, () => replaced[line++] ?? usual);
  return original.slice(0, from) + inserted + original.slice(to);
}

/** Maps an offset in `withLf(original)` to the same position in `original`. */
function offsetIn(original: string, offset: number): number {
  let at = 0;
  for (let passed = 0; passed < offset; passed++) at += original.startsWith("\r\n", at) ? 2 : 1;
  return at;
}
