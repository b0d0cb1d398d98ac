import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../support/until.ts";
import { testFaults } from "./status-faults.ts";

testFaults({
  "a lost disk": {
    begin: (site, id) => site.kill(id),
    problems: /^ID does not answer$/,
    mayStop: false,
    remedy: (site, id) => site.replaceDisk(id),
  },
  "a damaged file": {
    async begin(site, id) {
      await site.kill(id);
      const folder = join(site.directoryOf(id), "wal");
      for (const name of readdirSync(folder)) writeFileSync(join(folder, name), "damage", { flag: "r+" });
      site.launch(id);
      assert.match((await site.ended(id)).stderr, /wal\/\w+\.log/);
    },
    problems: /^ID does not answer$/,
    mayStop: false,
    remedy: (site, id) => site.replaceDisk(id),
  },
  "low disk space": {
    begin: (site, id) => site.fill(id, 30_000_000),
    problems: /^ID: disk space is low$/,
    mayStop: true,
    remedy: (site, id) => rmSync(`${site.directoryOf(id)}.other`),
  },
  "a full disk": {
    async begin(site, id) {
      site.fill(id, 0);
      const write = () => site.call(id, "SET", "large", "v".repeat(100_000));
      await until(async () => /^-MISCONF/.test(String(await write())));
    },
    problems: /^ID: commands are refused(; ID: the recovery window [^;]*)?$/,
    mayStop: false,
    remedy: (site, id) => rmSync(`${site.directoryOf(id)}.other`),
    remaining: /^(ID: the recovery window [^;]*)?$/,
  },
  "a slow disk": {
    begin: (site, id) => site.setFaults(id, { diskMs: 150 }),
    problems: /^ID: the disk is slow$/,
    mayStop: true,
    remedy: (site, id) => site.setFaults(id, {}),
  },
});
