import { HttpError } from "../http-error.ts";

/** The parts of a request's URL. Its texts are percent-decoded, and have one character per byte. */
export interface Target {
  /** The number with which the path may begin, as in a Redis URL. */
  readonly db: number;
  readonly path: readonly string[];
  /** The names and values of the query, except for `_token`. */
  readonly query: readonly string[];
  /** The value of `_token`. */
  readonly token: string | undefined;
}

const root: Target = { db: 0, path: [], query: [], token: undefined };

/** Throws HttpError if the URL is malformed. */
export function targetOf(url: string): Target {
  if (url === "/") return root;
  const [, db = 0, path, search = ""] =
    /^\/(?:(\d{1,9})(?:\/|(?=\?)|$))?([^?]*)(?:\?(.*))?$/s.exec(url) ?? [];
  if (path === undefined)
    throw new HttpError(400, "ERR the request target must be a path that begins with /");
  const query: string[] = [];
  let token: string | undefined;
  for (const parameter of search.split("&").filter(Boolean)) {
    const [name, ...rest] = parameter.split("=");
    const value = rest.join("=");
    // Passwords often contain a plus sign, and rarely a space.
    if (name === "_token") token = decode(value);
    else
      for (const word of rest.length === 0 ? [name!] : [name!, value])
        query.push(decode(word.replaceAll("+", " ")));
  }
  return { db: Number(db), path: path === "" ? [] : path.split("/").map(decode), query, token };
}

/** Unlike `decodeURIComponent`, it accepts bytes that are not UTF-8. */
function decode(text: string): string {
  return text.replace(/%([\da-f]{2})?/gi, (_, hex: string | undefined) => {
    if (hex === undefined)
      throw new HttpError(400, "ERR invalid percent-encoding in the URL: write % as %25");
    return String.fromCharCode(Number.parseInt(hex, 16));
  });
}
