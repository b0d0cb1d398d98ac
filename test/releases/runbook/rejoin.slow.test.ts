import { runbookTest } from "./runbook.ts";

runbookTest(2, async (runbook) => {
  const { deployment, previous, current } = runbook;
  deployment.hold = previous.engineVersion;
  await runbook.step("a machine loses its disk, and rejoins with the new release", async () => {
    await deployment.loseDisk("n3");
    await deployment.start("n3", current);
  });
});
