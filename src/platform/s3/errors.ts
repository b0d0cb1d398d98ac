import { isBuiltInError, KvorumError } from "../../base/errors.ts";
import { valuesOf } from "./xml.ts";

/** An error that a retry may fix, such as a connection failure or an overloaded server. */
export class TransientError extends KvorumError {}

/** An error response of S3 that a retry would not fix. */
export class S3Error extends KvorumError {
  /** The error code of S3, such as NoSuchKey, or "status 404" if the response has none. */
  readonly s3Code: string;

  constructor(s3Code: string, message: string) {
    super("ERR", message);
    this.s3Code = s3Code;
  }
}

export function isS3Code(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof S3Error && codes.includes(error.s3Code);
}

/** Converts a connection error. Returns a `KvorumError` unchanged. */
export function connectionError(server: URL, error: unknown): KvorumError {
  if (error instanceof KvorumError) return error;
  const { message } = (isBuiltInError(error, "AggregateError") ? error.errors[0] : error) as Error;
  return new TransientError("ERR", `${server.origin} does not answer: ${message}`, { cause: error });
}

/** Parses an error response of S3 or STS. `advice` has hints to append to the text, by error code. */
export function parseError(
  status: number,
  xml: string,
  advice: Readonly<Record<string, string>>,
): { readonly code: string; readonly text: string; readonly isTransient: boolean } {
  const [[code = `status ${status}`], [message = ""]] = [valuesOf(xml, "Code"), valuesOf(xml, "Message")];
  const parts = [code, message.replace(/\.$/, ""), advice[code] ?? ""].filter((part) => part !== "");
  const isTransient = status >= 500 || status === 429 || transientCodes.includes(code);
  return { code, text: parts.join(": "), isTransient };
}

/** Error codes that are retried even if the HTTP status is below 500. */
const transientCodes: readonly string[] = [
  ...["BadDigest", "InternalError", "RequestTimeout", "SlowDown"],
  // STS reports an invalid token also if it could not fetch the keys of the identity provider.
  ...["IDPCommunicationError", "InvalidIdentityToken", "Throttling"],
];
