/** Hides the parts of a URL or address that can be secret: the user and password, the query and the fragment. */
export function withoutCredentials(url: string): string {
  return secretPartsOf(url).reduce((text, [part, shown]) => text.replace(part, shown), url);
}

/** Like `withoutCredentials`, for each URL among `words` that a message repeats, even as a normalized path. */
export function withoutCredentialsOf(words: readonly string[], message: string): string {
  return words
    .filter((word) => /:\/\/|^[^:]*:.*@/s.test(word))
    .flatMap((word) => secretPartsOf(word.replace(/^--[\w-]+=/, "")))
    .flatMap(([part, shown]) =>
      [part, JSON.stringify(part).slice(1, -1)].map((each) => [each, shown] as const),
    )
    .reduce((text, [part, shown]) => text.replaceAll(part, shown), message);
}

/** Returns each secret part with its replacement. The URL may be malformed, such as by a password that is not encoded. */
function secretPartsOf(url: string): (readonly [part: string, shown: string])[] {
  const rest = url.replace(/^[\w+.-]+:\/\//, "");
  const [login = ""] = /^.+@/s.exec(rest) ?? [];
  // Either the password has a question mark, or the query has an at sign.
  if (/[?#]/.test(login)) return [[rest, "…"]];
  const [query = ""] = /[?#].+/s.exec(rest) ?? [];
  const parts = [[login, "…@"] as const, [query, "?…"] as const];
  return parts.filter(([part]) => part !== "");
}
