import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.run("GEOADD", "Sicily", 13.361389, 38.115556, "Palermo", 15.087269, 37.502669, "Catania");
});

test("locations are stored as the scores of a sorted set", () => {
  assert.equal(
    c.run("ZRANGE", "Sicily", 0, -1, "WITHSCORES"),
    '["Palermo", "3479099956230698", "Catania", "3479447370796909"]',
  );
  assert.equal(c.run("GEOADD", "Sicily", "CH", 13.361389, 38.115556, "Palermo", 1, 1, "new"), "1");
  assert.equal(c.run("GEOADD", "Sicily", "NX", 1, 1, "Palermo"), "0");
  assert.equal(
    c.run("GEOADD", "Sicily", 200, 0, "x"),
    "-ERR invalid longitude,latitude pair 200.000000,0.000000",
  );
  assert.equal(c.run("GEOADD", "Sicily", 1, 1, "x", 2), "-ERR syntax error");
});

test("GEOPOS, GEODIST and GEOHASH describe locations, and return nothing for missing ones", () => {
  assert.equal(
    c.run("GEOPOS", "Sicily", "Palermo", "nowhere"),
    '[["13.36138933897018433", "38.11555639549629859"], nil]',
  );
  assert.equal(c.run("GEODIST", "Sicily", "Palermo", "Catania"), '"166274.1516"');
  assert.equal(c.run("GEODIST", "Sicily", "Palermo", "Catania", "MI"), '"103.3182"');
  assert.equal(c.run("GEODIST", "Sicily", "Palermo", "nowhere"), "nil");
  assert.equal(
    c.run("GEOHASH", "Sicily", "Palermo", "Catania", "nowhere"),
    '["sqc8b49rny0", "sqdtr74hyu0", nil]',
  );
});

test("a search finds the locations in a circle or box, in the requested order", () => {
  const at = ["FROMLONLAT", 15, 37];
  assert.equal(c.run("GEOSEARCH", "Sicily", ...at, "BYRADIUS", 200, "km", "ASC"), '["Catania", "Palermo"]');
  assert.equal(c.run("GEOSEARCH", "Sicily", ...at, "BYRADIUS", 100, "km"), '["Catania"]');
  assert.equal(
    c.run("GEOSEARCH", "Sicily", ...at, "BYBOX", 400, 400, "km", "DESC"),
    '["Palermo", "Catania"]',
  );
  assert.equal(
    c.run("GEORADIUS_RO", "Sicily", 15, 37, 200, "km", "WITHDIST", "WITHHASH", "COUNT", 1),
    '[["Catania", "56.4413", 3479447370796909]]',
  );
  assert.equal(c.run("GEOSEARCHSTORE", "near", "Sicily", ...at, "BYRADIUS", 200, "km"), "2");
  assert.equal(c.run("GEODIST", "near", "Palermo", "Catania", "km"), '"166.2742"');
  assert.equal(c.run("GEOSEARCHSTORE", "near", "Sicily", ...at, "BYRADIUS", 1, "km"), "0");
  assert.equal(c.run("EXISTS", "near"), "0");
});

test("a search among many locations matches a brute-force search", () => {
  let state = 7;
  const random = (): number => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return state / 2 ** 31;
  };
  const places = Array.from({ length: 3_000 }, (_, i) => [
    random() * 360 - 180,
    random() * 170 - 85,
    `p${i}`,
  ]);
  c.run("GEOADD", "world", ...places.flat());
  for (let i = 0; i < 60; i++) {
    const center = [random() * 360 - 180, random() * 160 - 80];
    const radius = 10 ** (1 + random() * 2.3);
    c.run("GEOADD", "world", ...center, "center");
    const found = c.reply("GEOSEARCH", "world", "FROMMEMBER", "center", "BYRADIUS", radius, "km") as Buffer[];
    const near = places
      .map(([, , name]) => name as string)
      .filter((name) => Number(c.reply("GEODIST", "world", "center", name, "km")) <= radius);
    assert.deepEqual(found.map(String).sort(), [...near, "center"].sort(), `${center} ${radius}`);
  }
});
