import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../platform/random.ts";
import { Handshake } from "./handshake.ts";
import { type Hello, releaseFields } from "./hello.ts";
import { ClusterSecrets } from "./secrets.ts";

interface Options {
  /** Fields that replace those in the Hello message of one side. */
  readonly hellos?: Partial<Record<Role, object>>;
  /** Modifies each line in transit. */
  readonly modify?: (line: string) => string;
}

type Role = "dialer" | "acceptor";

/** Runs a handshake to its end, and returns the dialer's side and the acceptor's. */
async function run(
  dialerSecrets: ClusterSecrets,
  acceptorSecrets: ClusterSecrets,
  { hellos = {}, modify = (line) => line }: Options = {},
): Promise<[Handshake, Handshake]> {
  const inTransit: { from: string; line: string }[] = [];
  const start = (role: Role, secrets: ClusterSecrets): Handshake => {
    const id = "0".repeat(16);
    const own: Hello = {
      ...{ ...releaseFields, cluster: "", id: role, incarnation: id, boot: 1, run: id, purpose: "ask" },
      ...{ peer: "127.0.0.1:1", client: "127.0.0.1:2", nonce: systemRandom.bytes(16).toString("hex") },
      ...hellos[role],
    };
    const sendLine = (line: string): void => void inTransit.push({ from: role, line: modify(line) });
    return new Handshake(role, { own, secrets, authorize: () => undefined, sendLine });
  };
  const [dialer, acceptor] = [start("dialer", dialerSecrets), start("acceptor", acceptorSecrets)];
  for (const { from, line } of inTransit) await (from === "dialer" ? acceptor : dialer).take(line);
  return [dialer, acceptor];
}

/** Returns the secret that both sides of a handshake have proven, or undefined if it failed. */
async function shake(...args: Parameters<typeof run>): Promise<string | undefined> {
  const [dialer, acceptor] = await run(...args);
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

for (const role of ["dialer", "acceptor"] as const)
  test(`an old release or a low hold in the ${role} is refused, and both sides learn the remedy`, async () => {
    const refusalsOf = async (hello: object): Promise<(string | undefined)[]> => {
      const secrets = new ClusterSecrets("secret");
      return (await run(secrets, secrets, { hellos: { [role]: hello } })).map(({ refusal }) => refusal);
    };
    const remedy = "upgrade through 0.6.0, or stop all members before you upgrade them";
    const tooOld = `${role} runs a release before 0.6.0: ${remedy}`;
    for (const engineVersion of [undefined, 7, 11])
      assert.deepEqual(await refusalsOf({ engineVersion, twoProofs: undefined }), [tooOld, tooOld]);
    const held = `${role} holds the engine version below 12: remove its engine-version-max and ${remedy}`;
    assert.deepEqual(await refusalsOf({ engineVersion: 12, engineVersionHold: 11 }), [held, held]);
    // The last one is a supervisor of 0.6.0.
    for (const hello of [{ engineVersion: 12 }, { engineVersionHold: 12 }, { engineVersion: undefined }])
      assert.deepEqual(await refusalsOf(hello), [undefined, undefined]);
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
