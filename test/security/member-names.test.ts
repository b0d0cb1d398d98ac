import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { MemberNames } from "../../src/platform/net/member-names.ts";

const authority = makeAuthority("ca", 1);
const { certificate: cert, key } = makeCertificate(authority, "own", ["10.0.0.1"], 1);

function isMember(
  patterns: readonly string[],
  name: string,
  hosts: readonly string[],
  changes: object = {},
): boolean {
  const other = new X509Certificate(makeCertificate(authority, name, hosts, 1).certificate).toLegacyObject();
  return (
    new MemberNames({ options: { cert, key } }, patterns).refusalOf({ ...other, ...changes }) === undefined
  );
}

test("@servers admits the certificates of other servers, but not those of clients", () => {
  assert.equal(isMember([], "other", ["10.0.0.2"]), false);
  assert.equal(isMember(["@servers"], "other", ["10.0.0.2"]), true);
  assert.equal(isMember(["@servers"], "own", []), true);
  assert.equal(isMember(["@servers"], "client", []), false);
  assert.equal(
    isMember(["@servers"], "client", ["app.example"], { ext_key_usage: ["1.3.6.1.5.5.7.3.2"] }),
    false,
  );
});

test("@servers requires the host of an outgoing connection, and is not itself a name", () => {
  const names = new MemberNames({ options: { cert, key } }, ["@servers"]);
  const other = new X509Certificate(
    makeCertificate(authority, "other", ["10.0.0.2"], 1).certificate,
  ).toLegacyObject();
  assert.equal(names.refusalOf(other, "10.0.0.2"), undefined);
  assert.match(names.refusalOf(other, "10.0.0.3")!.message, /not valid for 10.0.0.3/);
  assert.equal(isMember(["@servers"], "@servers", []), false);
});

test("a member name can be an IP address", () => {
  assert.equal(isMember(["10.0.0.2"], "other", ["10.0.0.2"]), true);
  assert.equal(isMember(["10.0.0.2"], "own", ["10.0.0.3"]), false);
});
