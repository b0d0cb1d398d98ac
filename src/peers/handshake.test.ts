import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../platform/random.ts";
import { Handshake } from "./handshake.ts";
import type { Hello } from "./hello.ts";
import { ClusterSecrets } from "./secrets.ts";

interface Options {
  /** Whether the dialer's Hello message lacks `twoProofs`, as that of an earlier release does. */
  readonly isEarlierRelease?: boolean;
  /** Modifies each line in transit. */
  readonly modify?: (line: string) => string;
}

/** Runs a handshake. Returns the secret that both sides have proven, or undefined if it failed. */
async function shake(
  dialerSecrets: ClusterSecrets,
  acceptorSecrets: ClusterSecrets,
  { isEarlierRelease = false, modify = (line) => line }: Options = {},
): Promise<string | undefined> {
  const inTransit: { from: string; line: string }[] = [];
  const start = (role: "dialer" | "acceptor", secrets: ClusterSecrets): Handshake => {
    const id = "0".repeat(16);
    const own: Hello = {
      ...{ protocol: 1, cluster: "", id: role, incarnation: id, boot: 1, run: id, purpose: "ask" },
      ...{ peer: "127.0.0.1:1", client: "127.0.0.1:2", nonce: systemRandom.bytes(16).toString("hex") },
      ...(!isEarlierRelease && { twoProofs: true }),
    };
    const sendLine = (line: string): void => void inTransit.push({ from: role, line: modify(line) });
    return new Handshake(role, { own, secrets, authorize: () => undefined, sendLine });
  };
  const [dialer, acceptor] = [start("dialer", dialerSecrets), start("acceptor", acceptorSecrets)];
  for (const { from, line } of inTransit) await (from === "dialer" ? acceptor : dialer).take(line);
  assert.equal(dialer.isDone, acceptor.isDone);
  if (!dialer.isDone) return undefined;
  assert.equal(dialer.secret, acceptor.secret);
  return dialer.secret;
}

test("nodes connect if and only if they share a secret, and prefer the dialer's current one", async () => {
  const configurations = [[""], ["a"], ["b"], ["b", "a"], ["a", "b"], ["c", "b"], ["d", "c"], ["", "a"]];
  const secretsOf = ([current, previous]: string[]): ClusterSecrets => new ClusterSecrets(current!, previous);
  for (const dialer of configurations)
    for (const acceptor of configurations)
      assert.equal(
        await shake(secretsOf(dialer), secretsOf(acceptor)),
        dialer.find((secret) => acceptor.includes(secret)),
        `${dialer} to ${acceptor}`,
      );
});

test("an earlier release connects at once with the previous secret, and on a retry with the current one", async () => {
  const acceptor = new ClusterSecrets("new", "old");
  const results: (string | undefined)[] = [];
  for (const secret of ["old", "new", "new", "new", "old", "old", "other", "other", "", ""])
    results.push(await shake(new ClusterSecrets(secret), acceptor, { isEarlierRelease: true }));
  assert.deepEqual(results, ["old", undefined, "new", "new", undefined, "old", ...Array(4).fill(undefined)]);
});

test("a modified greeting, an empty proof and a reflected proof do not authenticate", async () => {
  const connect = (modify: (line: string) => string): Promise<string | undefined> =>
    shake(new ClusterSecrets("new", "old"), new ClusterSecrets("new", "old"), { modify });
  assert.equal(await connect((line) => line.replace(',"twoProofs":true', "")), undefined);
  assert.equal(await connect((line) => line.replace(/^PROOF .*/, "PROOF  ")), undefined);
  for (const index of [1, 2]) {
    let first: string | undefined;
    const reflect = (line: string): string => {
      if (!line.startsWith("PROOF")) return line;
      if (first !== undefined) return `PROOF ${first.split(" ")[index]}`;
      first = line;
      return line;
    };
    assert.equal(await connect(reflect), undefined);
  }
});
