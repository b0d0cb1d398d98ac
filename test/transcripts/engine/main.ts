/** Records the transcript of each engine version with the release that introduced it. */
import { releases } from "../../support/old-release.ts";
import type { Build } from "./build.ts";
import { Player, unsupported } from "./player.ts";
import { loadBuild } from "./release-build.ts";
import { blockedScenarios } from "./scenarios/blocked.ts";
import { commandScenarios } from "./scenarios/commands.ts";
import { costScenarios } from "./scenarios/costs.ts";
import { documentScenarios } from "./scenarios/documents.ts";
import { expiryScenarios } from "./scenarios/expiry.ts";
import { filterScenarios } from "./scenarios/filters.ts";
import { generatedScenarios } from "./scenarios/generated.ts";
import { indexScenarios } from "./scenarios/indexes.ts";
import { internalScenarios } from "./scenarios/internal.ts";
import { luaScenarios } from "./scenarios/lua.ts";
import { returnScenarios } from "./scenarios/returns.ts";
import { ruleScenarios } from "./scenarios/rules.ts";
import type { Scenario } from "./scenarios/scenario.ts";
import { streamScenarios } from "./scenarios/streams.ts";
import { workloadScenarios } from "./scenarios/workloads.ts";
import { type Recording, type TranscriptFile, transcriptFiles, writeTranscriptFile } from "./transcript.ts";

const scenariosByFile: Readonly<Record<TranscriptFile, readonly Scenario[]>> = {
  commands: [
    ...commandScenarios,
    ...internalScenarios,
    ...streamScenarios,
    ...expiryScenarios,
    ...returnScenarios,
    ...filterScenarios,
    ...indexScenarios,
  ],
  libraries: [...luaScenarios, ...documentScenarios],
  costs: [...workloadScenarios, ...costScenarios],
  random: generatedScenarios,
  blocked: blockedScenarios,
  rules: ruleScenarios,
};

function record({ title, actions, isGenerated }: Scenario, version: number, build: Build): Recording {
  const player = new Player(version, build);
  // The release of version 7 hashes the history as table rows, which later releases do not have.
  const isHashComparable = version !== 7 || !actions.some((action) => action.includes("ETCD KEEP"));
  const all = isHashComparable ? [...actions, "state"] : actions;
  const lines = all.map((action) => [action, player.play(action)] as const);
  return { title, lines: isGenerated ? lines.filter(([, result]) => result !== unsupported) : lines };
}

for (const release of releases) {
  const version = release.engineVersion;
  const build = await loadBuild(release);
  for (const name of transcriptFiles) {
    const recordings = scenariosByFile[name]
      .filter(({ versions }) =>
        typeof versions === "number" ? versions <= version : versions.includes(version),
      )
      .map((scenario) => record(scenario, version, build));
    writeTranscriptFile(version, name, recordings);
  }
}
