import assert from "node:assert/strict";
import { test } from "node:test";
import { type CertificateWithKey, makeAuthority, makeCertificate, readAuthority } from "./certificate.ts";

const read = ({ name, certificate, key }: CertificateWithKey) => readAuthority(name, certificate, key);

test("only an unexpired CA certificate is accepted as an authority", () => {
  const authority = makeAuthority("ca", 1);
  assert.equal(read(authority)?.certificate, authority.certificate);
  assert.equal(read(makeCertificate(authority, "ca", [], 1)), undefined);
  assert.throws(() => read(makeAuthority("ca", -0.5)), /the CA expired on/);
});
