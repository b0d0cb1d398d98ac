import assert from "node:assert/strict";
import { test } from "node:test";
import { signedHeaders, type UnsignedRequest } from "./signature.ts";

// The examples of AWS' manual: "Signature Calculations for the Authorization Header".
const access = {
  keyId: "AKIAIOSFODNN7EXAMPLE",
  secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
  sessionToken: "",
};
const host = "examplebucket.s3.amazonaws.com";
const request = { method: "GET", path: "/", query: {}, headers: { host } };
const wallMs = Date.UTC(2013, 4, 24);

async function signatureOf(parts: Partial<UnsignedRequest>): Promise<string> {
  const headers = await signedHeaders({ ...request, ...parts }, access, "us-east-1", wallMs);
  return headers.authorization!.split("Signature=")[1]!;
}

test("requests are signed as AWS' manual shows", async () => {
  assert.equal(
    await signatureOf({ path: "/test.txt", headers: { host, range: "bytes=0-9" } }),
    "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
  );
  assert.equal(
    await signatureOf({ query: { prefix: "J", "max-keys": "2" } }),
    "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7",
  );
});

test("the token of temporary credentials is sent and signed", async () => {
  const headers = await signedHeaders(request, { ...access, sessionToken: "token" }, "us-east-1", wallMs);
  assert.equal(headers["x-amz-security-token"], "token");
  assert.match(headers.authorization!, /SignedHeaders=\S*x-amz-security-token/);
});
