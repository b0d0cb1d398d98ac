import { type ErrorCode, KvorumError } from "../base/errors.ts";

/** Members send errors as text. Older releases recognize these phrases, so they must not change. */
const phrases = [
  ["unknown action", "unknownAction"],
  ["unknown question", "unknownRequest"],
] as const;

/** Converts the error in another member's reply, so that callers can test its `kind` instead of its text. */
export function peerError(code: ErrorCode, message: string): KvorumError {
  return new KvorumError(code, message, { kind: phrases.find(([phrase]) => message.includes(phrase))?.[1] });
}
