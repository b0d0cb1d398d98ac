import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey, X509Certificate } from "node:crypto";
import { test } from "node:test";
import { type Authority, makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { expiryOfFiles, type FileExpiry } from "../../src/platform/net/certificate-expiry.ts";

const dayMs = 86_400_000;
const root = makeAuthority("root", 3_650);

/** Issues a certificate that can sign others. Its lifetime is `days` plus the day by which it is backdated. */
function issue(issuer: Authority, name: string, days: number): Authority {
  const made = makeCertificate(issuer, name, ["localhost"], days);
  return { ...made, privateKey: createPrivateKey(made.key), publicKey: createPublicKey(made.key) };
}

function expiryOf(chain: readonly Authority[], authorities: readonly Authority[]) {
  const parse = ({ certificate }: Authority) => new X509Certificate(certificate);
  return expiryOfFiles(chain.map(parse), authorities.map(parse));
}

/** Lists each subject with the number of days before its expiry at which the warning begins. */
function warnings(file: FileExpiry | undefined): string[] {
  return file!.inUse.map(({ subject, atMs, warningAtMs }) => `${subject} ${(atMs - warningAtMs) / dayMs}`);
}

test("a warning begins 14 days or a third of the lifetime before expiry, whichever is less", () => {
  for (const [days, warningDays] of [
    [2, 1],
    [5, 2],
    [38, 13],
    [41, 14],
    [365, 14],
  ])
    assert.deepEqual(warnings(expiryOf([issue(root, "node", days!)], []).cert), [`CN=node ${warningDays}`]);
});

test("a short-lived leaf hides none of the CAs that verify it", () => {
  const upper = issue(root, "upper", 50);
  const lower = issue(upper, "lower", 100);
  const leaf = issue(lower, "node", 5);
  const { cert, ca } = expiryOf([leaf, lower, upper], [makeAuthority("other", 5_000), root]);
  assert.deepEqual(warnings(cert), ["CN=node 2", "CN=upper 14", "CN=lower 14"]);
  assert.deepEqual(warnings(ca), ["CN=root 14", "CN=other 14"]);
  assert.deepEqual([cert.atMs, ca!.atMs], [cert.inUse[0]!.atMs, ca!.inUse[1]!.atMs]);
  assert.deepEqual(warnings(expiryOf([leaf], [lower, upper, root]).ca), [
    "CN=upper 14",
    "CN=lower 14",
    "CN=root 14",
  ]);
});

test("a retired CA and an unused cross-signature cause no warning", () => {
  const retired = makeAuthority("retired", -0.5);
  assert.deepEqual(warnings(expiryOf([issue(root, "node", 5)], [retired, root]).ca), ["CN=root 14"]);
  const crossSigned = issue(retired, "public", -0.5);
  const issuer = issue(crossSigned, "issuer", 100);
  const { cert } = expiryOf([issue(issuer, "node", 5), issuer, crossSigned], []);
  assert.deepEqual(warnings(cert), ["CN=node 2", "CN=issuer 14"]);
});
