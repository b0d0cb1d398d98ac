import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterSample, eventsBetween, type Instance } from "./events.ts";

/** The events that a real Redis 7.0 Sentinel published when a master died, as far as they apply here. */
const [one, two] = [6379, 6380].map((port) => ({ host: "10.0.0.1", port }));

function instance(port: number, isUp: boolean = true): Instance {
  return { host: "10.0.0.1", port, runId: `id-${port}`, isUp };
}

const calm: ClusterSample = {
  leader: one,
  lastLeader: one,
  quorum: 2,
  replicas: [instance(6380), instance(6381)],
  sentinels: [instance(26380), instance(26381)],
};

test("events for a leader that goes down and comes back", () => {
  const alone = { ...calm, leader: undefined };
  assert.deepEqual(eventsBetween("m", calm, alone), [
    ["+sdown", "master m 10.0.0.1 6379"],
    ["+odown", "master m 10.0.0.1 6379 #quorum 2/2"],
  ]);
  assert.deepEqual(eventsBetween("m", alone, calm), [
    ["-sdown", "master m 10.0.0.1 6379"],
    ["-odown", "master m 10.0.0.1 6379"],
  ]);
  assert.deepEqual(eventsBetween("m", calm, calm), []);
});

test("events for a new leader and its replicas", () => {
  const replicas = [instance(6379, false), instance(6381)];
  const now = { ...calm, leader: two, lastLeader: two, replicas };
  assert.deepEqual(eventsBetween("m", { ...calm, leader: undefined }, now), [
    ["+switch-master", "m 10.0.0.1 6379 10.0.0.1 6380"],
    ["+slave", "slave 10.0.0.1:6379 10.0.0.1 6379 @ m 10.0.0.1 6380"],
    ["+sdown", "slave 10.0.0.1:6379 10.0.0.1 6379 @ m 10.0.0.1 6380"],
    ["+slave", "slave 10.0.0.1:6381 10.0.0.1 6381 @ m 10.0.0.1 6380"],
  ]);
  const back = { ...now, replicas: [instance(6379), instance(6381)] };
  assert.deepEqual(eventsBetween("m", now, back), [
    ["-sdown", "slave 10.0.0.1:6379 10.0.0.1 6379 @ m 10.0.0.1 6380"],
  ]);
});

test("events for new members and for the first poll", () => {
  const now = { ...calm, sentinels: [...calm.sentinels, instance(26382)] };
  assert.deepEqual(eventsBetween("m", calm, now), [
    ["+sentinel", "sentinel id-26382 10.0.0.1 26382 @ m 10.0.0.1 6379"],
  ]);
  assert.deepEqual(eventsBetween("m", { ...calm, leader: undefined, lastLeader: undefined }, calm), []);
});
