const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\u0007": "\\a",
  "\b": "\\b",
};

/**
 * Quotes a bulk string so that it can be typed back into the shell. Printable UTF-8 is kept; other bytes
 * become \xHH.
 */
export function quoted(bytes: Buffer): string {
  const text = bytes.toString("utf8");
  const isText = Buffer.from(text).equals(bytes);
  const shown = isText ? text : bytes.toString("latin1");
  const odd = isText ? /["\\]|(?! )[\p{C}\p{Z}]/gu : /["\\]|[^ -~]/g;
  return `"${shown.replace(odd, (sign) => escapes[sign] ?? hex(sign, isText ? "utf8" : "latin1"))}"`;
}

/** Escapes control characters in text from a server, so that they cannot affect the terminal. */
export function visible(text: string): string {
  return text.replace(/(?![\n\t])\p{Cc}/gu, (sign) => (sign === "\r" ? "" : hex(sign, "utf8")));
}

function hex(sign: string, encoding: "utf8" | "latin1"): string {
  return Buffer.from(sign, encoding).toString("hex").replace(/../g, "\\x$&");
}
