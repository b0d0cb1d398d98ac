/**
 * Parses the commands of a transcript line:
 *
 *     SET a 1 ; GET a        two commands
 *     SET 'a b' \xff         a word with spaces, and a byte
 *     SADD s<<3: m#>>        repeated text, in which # counts from 1: SADD s m1 m2 m3
 */
export function parseCommands(text: string): Buffer[][] {
  return expand(text)
    .split(" ; ")
    .map((command) =>
      Array.from(command.matchAll(/'([^']*)'|[^ ]+/g), ([word, quoted]) => toBytes(quoted ?? word)),
    );
}

function expand(text: string): string {
  return text.replace(/<<(\d+):(.*?)>>/g, (_, count: string, part: string) =>
    part.includes("#")
      ? Array.from({ length: Number(count) }, (_, i) => part.replaceAll("#", String(i + 1))).join("")
      : part.repeat(Number(count)),
  );
}

function toBytes(word: string): Buffer {
  const text = word.replace(/\\x(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(text, "latin1");
}

/** Formats bytes as one word for `parseCommands`. */
export function formatWord(bytes: Buffer): string {
  return bytes.toString("latin1").replace(/[^!-~]|['\\;<>#]/g, escapeByte) || "''";
}

export function escapeByte(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
