import { createHash, createHmac, type Hash, type Hmac } from "node:crypto";
import type { S3Keys } from "./location.ts";

export interface UnsignedRequest {
  readonly method: string;
  /** The request path, URI-encoded exactly as it is sent. */
  readonly path: string;
  /** The query parameters, not URI-encoded. */
  readonly query: Readonly<Record<string, string>>;
  /** The request headers. They must include `host`, and `x-amz-content-sha256` if there is a body. */
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Returns the headers of a request with AWS Signature Version 4. The signer is loaded on first use. It gets static credentials, so it
 * never contacts a credential provider.
 */
export async function signedHeaders(
  request: UnsignedRequest,
  { keyId, secret, sessionToken }: S3Keys,
  region: string,
  wallMs: number,
): Promise<Record<string, string>> {
  const { SignatureV4 } = await import("@smithy/signature-v4");
  const signer = new SignatureV4({
    service: "s3",
    region,
    sha256: Sha256,
    uriEscapePath: false,
    credentials: { accessKeyId: keyId, secretAccessKey: secret, sessionToken },
  });
  const whole = { ...request, protocol: "https:", hostname: request.headers.host! };
  return (await signer.sign(whole, { signingDate: new Date(wallMs) })).headers;
}

/** Adapts the SHA-256 and HMAC of Node.js to the interface that the signer expects. */
class Sha256 {
  readonly #hash: Hash | Hmac;

  constructor(key?: unknown) {
    this.#hash = key === undefined ? createHash("sha256") : createHmac("sha256", key as string | Uint8Array);
  }

  update(data: unknown): void {
    this.#hash.update(data as string | Uint8Array);
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest();
  }
}
