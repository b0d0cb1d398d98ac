import assert from "node:assert/strict";
import { before, test } from "node:test";
import { testSize } from "../../support/test-size.ts";
import { bundleMutableEngine } from "./mutable-engine.ts";
import type { Player } from "./player.ts";
import { readTranscript, releasedVersions } from "./transcript.ts";
import { undetected } from "./undetected.ts";

const engine = await bundleMutableEngine();
const versions = releasedVersions.toReversed();
const recordings = versions.flatMap((version) =>
  readTranscript(version).map((each) => ({ ...each, version })),
);

type Candidate = (typeof recordings)[number];

/** The recordings that have read each weight. Replaying only those makes the search several times faster. */
const readers = new Map([...engine.weights.keys()].map((name) => [name, new Set<Candidate>()]));

function differs(PlayerClass: typeof Player, { version, lines }: Candidate): boolean {
  const player = new PlayerClass(version);
  return lines.some(([action, result]) => player.play(action) !== result);
}

function assertDetected(
  name: string,
  value: number,
  mutated: number,
  candidates: readonly Candidate[],
): void {
  const MutatedPlayer = engine.load({ [name]: mutated });
  const isDetected = candidates.some((candidate) => differs(MutatedPlayer, candidate));
  if (`${name} = ${value}` in undetected) assert.ok(!isDetected, "remove the entry from undetected.ts");
  else assert.ok(isDetected, "no transcript differs: add a scenario");
}

// The control run, which also fills `readers`.
before(() => {
  // A weight that is read while the modules load may affect any recording.
  let running = recordings;
  const probes = [...engine.weights].map(([name, weight]) => {
    const read = (): number => {
      for (const recording of running) readers.get(name)!.add(recording);
      return weight;
    };
    return [name, { valueOf: read, toString: read }];
  });
  const ProbedPlayer = engine.load(Object.fromEntries(probes));
  for (const recording of recordings) {
    running = [recording];
    assert.ok(!differs(ProbedPlayer, recording), `"${recording.title}" differs without a mutation`);
  }
});

test("the undetected weights and rules exist, with their released values", () => {
  const known = [...engine.weights, ...engine.rules].map(([name, value]) => `${name} = ${value}`);
  assert.deepEqual(
    Object.keys(undetected).filter((entry) => !known.includes(entry)),
    [],
  );
});

// Every sixth weight, or all with --long.
for (const [name, weight] of [...engine.weights].filter((_, at) => at % testSize(6, 1) === 0))
  test(`${name} is raised by a tenth`, () =>
    assertDetected(name, weight, weight * 1.1, [...readers.get(name)!]));

for (const [name, since] of engine.rules)
  test(`${name} is enabled one release early`, () => {
    const previous = versions.find((version) => version < since)!;
    const candidates = recordings
      .filter(({ version }) => version === previous)
      .sort((a, b) => Number(b.title.includes(name)) - Number(a.title.includes(name)));
    assertDetected(name, since, previous, candidates);
  });
