import assert from "node:assert/strict";
import { test } from "node:test";
import pc from "picocolors";
import { type ClusterBannerInfo, clusterBanner } from "./cluster-banner.ts";

test("every suggested command has an option for the password, if the cluster has one", () => {
  for (const hasPassword of [true, false]) {
    const info = {
      nodes: [{ id: "n1", client: { host: "127.0.0.1", port: 7000 }, data: "data", pid: 7 }],
      leader: "n1",
      program: "kvorum",
      hasPassword,
      ports: [],
    } as unknown as ClusterBannerInfo;
    const commands = clusterBanner(info, pc.createColors(false)).match(/^ {2}(?:kvorum|redis-cli) .*/gm)!;
    assert.deepEqual(
      commands.map((command) => /--askpass|--password/.test(command)),
      [hasPassword, hasPassword, hasPassword],
    );
  }
});

test("the banner lists the other ports, and links to the first dashboard", () => {
  const client = { host: "127.0.0.1", port: 7000 };
  const servicesOf = (...flags: string[]): string => {
    const ports = ["--listen", ...flags].map((flag, i) => ({ ...client, flag, port: 7000 + i }));
    const info = { nodes: [{ id: "n1", client, data: "", pid: 7 }], ports } as unknown as ClusterBannerInfo;
    return /acknowledged.(.*)\n\nTry/s.exec(clusterBanner(info, pc.createColors(false)))![1]!;
  };
  assert.equal(servicesOf(), "");
  assert.match(servicesOf("--http-listen", "--http-listen"), /7001 to 7002.\nDashboard: http:\S+:7001$/);
});
