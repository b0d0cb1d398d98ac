import { inspect } from "node:util";

/** The number of characters that a dead letter keeps of each text. */
const lengthMax = 4_096;
/** The number of causes that it lists, and the characters of each. */
const causesMax = 8;
const causeLengthMax = 1_024;

/**
 * Describes a thrown value for a dead letter: the value of the field `error`, followed by the names and values of
 * `stack` and `cause` if it has them. Their other properties are omitted, since those of HTTP errors often contain credentials.
 * A value without stack frames, such as an error of `fetch()`, gets one that names the function `thrower`.
 */
export function describeFailure(error: unknown, thrower = ""): string[] {
  const [frames, causes] = [framesOf(error), causesOf(error)];
  if (frames.length === 0 && thrower !== "") frames.push(`    at ${thrower} (<anonymous>)`);
  const text = summaryOf(error).slice(0, lengthMax);
  const cause = causes.map((each) =>
    [codedSummaryOf(each), ...framesOf(each)].join("\n").slice(0, causeLengthMax),
  );
  return [
    text,
    ...(frames.length === 0 ? [] : ["stack", `${text}\n${frames.join("\n").slice(0, lengthMax)}`]),
    ...(causes.length === 0 ? [] : ["cause", cause.join("\nCaused by: ")]),
  ];
}

function summaryOf(error: unknown): string {
  try {
    return Error.isError(error) || typeof error === "string" ? String(error) : inspect(error);
  } catch {
    return "a value that cannot be converted to text";
  }
}

/** The message of an `AggregateError` of a connection attempt is empty, and others often omit their code. */
function codedSummaryOf(error: unknown): string {
  const isPlain = typeof error === "object" && !Error.isError(error);
  const known = ["name", "message", "code", "status"].map((name) => [name, propertyOf(error, name)] as const);
  const shown = isPlain
    ? Object.fromEntries(known.filter(([, value]) => /^(string|number)$/.test(typeof value)))
    : error;
  const [text, code] = [summaryOf(shown).slice(0, causeLengthMax / 2), propertyOf(error, "code")];
  return typeof code === "string" && !text.includes(code) ? `${text} (${code})` : text;
}

/** Returns the lines of a stack trace without the message, which may be long enough to displace them. */
function framesOf(error: unknown): string[] {
  const stack = propertyOf(error, "stack");
  return (typeof stack === "string" && stack.match(/^ +at .*/gm)) || [];
}

/** Returns the `cause` and the `errors` of an error, then theirs, and so on. */
function causesOf(error: unknown): unknown[] {
  const found = new Set([error]);
  for (const each of found) {
    const errors = propertyOf(each, "errors");
    const aggregated = Array.isArray(errors) ? errors.slice(0, causesMax).filter(Error.isError) : [];
    for (const cause of [propertyOf(each, "cause"), ...aggregated])
      if (cause != null && found.size <= causesMax) found.add(cause);
  }
  return [...found].slice(1);
}

function propertyOf(value: unknown, name: string): unknown {
  try {
    return (value as Record<string, unknown> | undefined)?.[name];
  } catch {
    return undefined;
  }
}
