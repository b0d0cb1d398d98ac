import { createHash, createHmac, timingSafeEqual } from "node:crypto";

/** Returns the HMAC-SHA-256 (RFC 2104) of `text` as 64 hexadecimal digits. */
export function hmac(secret: string, text: string): string {
  return createHmac("sha256", secret).update(text).digest("hex");
}

/** Compares two digests in constant time, to prevent timing attacks. */
export function isSameDigest(one: string, other: string): boolean {
  const [a, b] = [Buffer.from(one), Buffer.from(other)];
  return a.length === b.length && timingSafeEqual(a, b);
}

/** Compares a secret with a guess in constant time, whatever their lengths. */
export function isSameSecret(secret: string, guess: Buffer): boolean {
  const digestOf = (text: string | Buffer): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digestOf(secret), digestOf(guess));
}
