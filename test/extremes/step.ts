/** A command name and its arguments. Each character is one byte (latin1). */
export type Words = readonly string[];

/** One generated request: a single command, or several commands in MULTI. */
export interface Step {
  readonly commands: readonly Words[];
  readonly isMulti: boolean;
}

/** Returns the step that executes one command. */
export function single(...words: (string | number)[]): Step {
  return { commands: [words.map(String)], isMulti: false };
}

/** Returns the step that executes one command with any number of arguments. */
export function stepOf(words: Words): Step {
  return { commands: [words], isMulti: false };
}

/** Formats a step as one line, abbreviating long arguments and long argument lists. */
export function describe({ commands, isMulti }: Step): string {
  const shown = commands.slice(0, 4).map((words) => {
    const more = words.length > 16 ? ` … (${words.length} arguments)` : "";
    return words.slice(0, 16).map(abbreviate).join(" ") + more;
  });
  return isMulti ? `MULTI (${commands.length} commands) ${shown.join("; ")}` : shown.join("; ");
}

function abbreviate(word: string): string {
  if (/^[\w.:*+-]{1,40}$/.test(word)) return word;
  if (word.length <= 600 && word.includes(" ")) return JSON.stringify(word);
  const kept = word.includes(" ") ? 250 : 24;
  if (word.length <= 2 * kept) return JSON.stringify(word);
  return `${JSON.stringify(word.slice(0, kept))}…${JSON.stringify(word.slice(-kept))}(${word.length} bytes)`;
}
