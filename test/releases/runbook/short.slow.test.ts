import { slowMachine, smallMachine } from "./deployment.ts";
import { runbookTest } from "./runbook.ts";

runbookTest(2, async (runbook) => {
  const { deployment, previous, current } = runbook;
  deployment.hold = previous.engineVersion;
  await runbook.step("a machine is upgraded with the hold", () => deployment.restart(smallMachine, current));
  await runbook.fillVolume();
  await runbook.step("a machine loses its disk, and rejoins with the new release", async () => {
    await deployment.loseDisk("n3");
    await deployment.start("n3", current);
  });
  await runbook.step("the slow machine is drained", () => deployment.drain(slowMachine, "n4", current));
  await runbook.step("a machine goes back", () => deployment.restart(smallMachine, previous));
});
