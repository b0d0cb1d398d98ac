import { summaries } from "../../../src/base/health.ts";
import { testSize } from "../../support/test-size.ts";
import { slowMachine, smallMachine } from "./deployment.ts";
import { type Runbook, runbookTest } from "./runbook.ts";

runbookTest(testSize(2, 3), testSize(changeSingleMachines, changeAllMachines));

async function changeSingleMachines(runbook: Runbook): Promise<void> {
  const { deployment, previous, current } = runbook;
  deployment.hold = previous.engineVersion;
  await runbook.step("a machine is upgraded with the hold", () => deployment.restart(smallMachine, current));
  await runbook.fillVolume();
  await runbook.step("the slow machine is drained", () => deployment.drain(slowMachine, "n4", current));
  await runbook.step("a machine goes back", () => deployment.restart(smallMachine, previous));
}

async function changeAllMachines(runbook: Runbook): Promise<void> {
  const { deployment, previous, current } = runbook;
  const { cluster } = deployment;
  const restartAll = async (version: typeof current): Promise<void> => {
    for (const id of [...cluster.machines.keys()]) await deployment.restart(id, version);
  };

  deployment.hold = previous.engineVersion;
  for (const id of cluster.founders)
    await runbook.step(`${id} is upgraded with the hold`, () => deployment.restart(id, current));
  await runbook.fillVolume();
  await runbook.step("status names the slow disk", () =>
    cluster.until(
      async () => (await deployment.run("status")).stdout.includes(`${slowMachine}: ${summaries.slowDisk}`),
      500,
    ),
  );
  await runbook.step("all machines go back", () => restartAll(previous));
  await runbook.step("a machine loses its disk, and rejoins with the new release", async () => {
    await deployment.loseDisk("n3");
    await deployment.start("n3", current);
  });

  deployment.hold = undefined;
  await runbook.step("all machines are upgraded without the hold", () => restartAll(current));
  await runbook.step("a dead machine is replaced", async () => {
    await deployment.loseDisk("n3");
    await deployment.drain("n3", "n4", current);
  });
  await runbook.step("the slow machine is drained, and status passes its check", async () => {
    await deployment.drain(slowMachine, "n5", current);
    await deployment.untilChecked("all");
  });
}
