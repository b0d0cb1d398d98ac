import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

test("tls-key-file-pass decrypts the key, also after CONFIG SET, and is never shown", async (t) => {
  using folder = new TemporaryFolder();
  const write = (name: string, text: string | Buffer): string => {
    writeFileSync(join(folder.path, name), text);
    return join(folder.path, name);
  };
  const authority = makeAuthority("ca", 1);
  const { certificate, key } = makeCertificate(authority, "node", ["127.0.0.1"], 1);
  const encrypt = (type: "pkcs8" | "sec1"): string =>
    write(
      type,
      createPrivateKey(key).export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "Zq9 x" }),
    );
  const flags = ["--tls-cert-file", write("cert", certificate), "--tls-key-file", encrypt("pkcs8")];
  assert.match((await runKvorum(["config", "check", ...flags])).stderr, /set tls-key-file-pass/);

  flags.push("--config", write("redis.conf", 'tls-key-file-pass "Zq9 x"'));
  assert.match((await runKvorum(["config", ...flags])).stdout, /tls-key-file-pass.*\(hidden\)/);
  const node = await SpawnedNode.start(...flags);
  t.after(() => node.kill());
  await using client = await RawClient.connect(node.port);
  assert.equal(await client.call("CONFIG", "SET", "tls-key-file", encrypt("sec1")), "OK");
  assert.deepEqual(await client.call("CONFIG", "GET", "tls-key-file-pass"), []);
  const target = ["-c", `rediss://127.0.0.1:${node.port}`, "--tls-ca", write("ca", authority.certificate)];
  assert.match((await runKvorum(["call", ...target, "PING"])).stdout, /PONG/);
});
