import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "node:tls";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { Certificates } from "../../src/platform/net/certificates.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const authority = makeAuthority("ca", 1);
const valid = makeCertificate(authority, "member", ["localhost"], 1);
const expired = makeCertificate(authority, "member", ["localhost"], -0.5);
const damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

type Files = Record<"cert" | "key" | "ca", string>;

/** Writes valid certificate files, except for the given contents, and returns their paths. */
function write(parent: string, contents: Partial<Files>): Files {
  const folder = mkdtempSync(join(parent, "tls-"));
  const all = { cert: valid.certificate, key: valid.key, ca: authority.certificate, ...contents };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(folder, name), text);
  return { cert: join(folder, "cert"), key: join(folder, "key"), ca: join(folder, "ca") };
}

function flagsOf({ cert, key, ca }: Files): string[] {
  return ["--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca];
}

test("unusable certificate files are rejected with the reason", () => {
  using folder = new TemporaryFolder();
  const keyOfOtherType = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" });
  const expiredAuthority = makeAuthority("old", -0.5);
  const ofExpiredIssuer = makeCertificate(expiredAuthority, "member", ["localhost"], 1);
  const cases: [Partial<Files>, RegExp][] = [
    [{ cert: "text" }, /tls-cert-file: .* is not in PEM/],
    [{ cert: valid.key }, /tls-cert-file: .* contains no valid certificate/],
    [{ cert: expired.certificate, key: expired.key }, /tls-cert-file: .* expired on/],
    [
      { cert: ofExpiredIssuer.certificate + expiredAuthority.certificate, key: ofExpiredIssuer.key },
      /tls-cert-file: .* expired on/,
    ],
    [{ key: expired.key }, /cannot be used with the key/],
    [{ key: String(keyOfOtherType) }, /cannot be used with the key/],
    [{ ca: valid.key }, /tls-ca-cert-file: .* contains no valid certificate/],
    [{ ca: damaged + authority.certificate }, /tls-ca-cert-file: .* number 1 is damaged/],
    [{ ca: expiredAuthority.certificate }, /tls-ca-cert-file: .* expired on/],
  ];
  for (const [contents, reason] of cases)
    assert.throws(() => new Certificates(write(folder.path, contents)), reason);
  const rotating = write(folder.path, { ca: expiredAuthority.certificate + authority.certificate });
  assert.ok(new Certificates(rotating).isTrustedByOwnCa);
  assert.throws(
    () => new Certificates({ ...rotating, cert: join(rotating.cert, "below") }),
    /tls-cert-file: ENOTDIR/,
  );
});

test("start exits, and config check fails, with a bad certificate", async () => {
  using folder = new TemporaryFolder();
  const flags = ["--memory", "--listen", "127.0.0.1:0", ...flagsOf(write(folder.path, { key: expired.key }))];
  for (const [command, code] of [
    [["start"], 1],
    [["config", "check"], 2],
  ] as const) {
    const ending = await runKvorum([...command, ...flags], { runMsMax: 30_000 });
    assert.equal(ending.code, code);
    assert.match(ending.stderr, /^kvorum: the certificate .* cannot be used with the key .*\n$/);
  }
});

test("both ends log why a member's certificate was rejected", async () => {
  using folder = new TemporaryFolder();
  const tls = (contents: Partial<Files>) => [
    ...flagsOf(write(folder.path, contents)),
    "--tls-cluster",
    "yes",
  ];
  const otherAuthority = makeAuthority("other", 1);
  const foreign = makeCertificate(otherAuthority, "member", ["localhost"], 1);
  await using cluster = new Cluster(["n1"]);
  const first = cluster.start("n1", "--cluster", cluster.list, ...tls({}), "--loglevel", "info");
  await cluster.serving("n1");
  const joining = ["--join", cluster.peersOf("n1")];
  cluster.start("n2", ...joining, ...tls({ cert: foreign.certificate, key: foreign.key }));
  const reason = "it is not signed by a CA in tls-ca-cert-file";
  await cluster.logs("n1", new RegExp(`rejected the TLS certificate of 127\\S+ ${reason}`));
  await cluster.logs("n2", new RegExp(`this node's TLS certificate was rejected: ${reason}`));
  await cluster.kill("n2");

  cluster.start("n3", ...joining, ...tls({ ca: otherAuthority.certificate }));
  await cluster.logs("n3", new RegExp(`rejected the TLS certificate of ${cluster.peersOf("n1")}: ${reason}`));
  await cluster.logs(
    "n1",
    /handshake with 127\S+ failed: .* probably because it rejected this node's certificate/,
  );
  await cluster.kill("n3");

  // A peer without a certificate is refused as well, also when it resumes its session.
  let session: Buffer | undefined;
  for (let i = 0; i < 10; i++) {
    const socket = connect({
      host: cluster.hostOf("n1"),
      port: 16379,
      servername: "localhost",
      ca: authority.certificate,
      session,
    });
    socket.on("session", (ticket) => {
      session = ticket;
    });
    assert.match(String((await once(socket, "data"))[0]), /^REFUSED .*none was presented/);
    socket.destroy();
  }
  await cluster.stop("n1");
  assert.equal(first.stderr.match(/none was presented/g)?.length, 3);
  assert.match(first.stderr, /none was presented \(8 times more\)/);
});
