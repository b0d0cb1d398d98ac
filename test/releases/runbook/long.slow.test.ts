import { summaries } from "../../../src/base/health.ts";
import { slowMachine } from "./deployment.ts";
import { runbookTest } from "./runbook.ts";

runbookTest(3, async (runbook) => {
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
});
