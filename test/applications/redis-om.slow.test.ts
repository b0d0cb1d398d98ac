import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "redis-4";
import { Repository, Schema, type SchemaDefinition } from "redis-om";
import { threeMembers, urlOf } from "./stores.ts";

const { where, options, lend } = threeMembers;

const fields: SchemaDefinition = {
  artist: { type: "string" },
  title: { type: "text", sortable: true },
  year: { type: "number", sortable: true },
  genres: { type: "string[]" },
  isLive: { type: "boolean" },
  added: { type: "date", sortable: true },
  studio: { type: "point" },
};

const [berlin, paris] = [
  { longitude: 13.4, latitude: 52.5 },
  { longitude: 2.35, latitude: 48.85 },
];
const albums = [
  {
    artist: "Ann & Co.",
    title: "Running in the Rain",
    year: 1999,
    genres: ["rock", "hip-hop"],
    studio: berlin,
  },
  { artist: "Ann & Co.", title: "Rain Runs", year: 2004, genres: ["jazz"], studio: paris },
  { artist: "Zoë", title: "Butterflies", year: 2010, genres: ["rock"], studio: berlin },
].map((album, at) => ({ ...album, isLive: at === 1, added: new Date(Date.UTC(2020 + at, 0)) }));

for (const dataStructure of ["HASH", "JSON"] as const)
  test(`redis-om queries every field type in ${dataStructure} ${where}`, options, () =>
    lend(async ({ addresses, loseLeader }) => {
      const clients = await Promise.all(
        addresses.map((each) => createClient({ url: urlOf(each) }).connect()),
      );
      // The library has its own copy of the client's types.
      const open = (at: number, definition: SchemaDefinition): Repository =>
        new Repository(new Schema("album", definition, { dataStructure }), clients[at] as never);
      const [writer, reader] = [open(0, fields), open(1, fields)];
      const by = (field: string) => reader.search().where(field);
      try {
        await writer.save("0", albums[0]!);
        await writer.createIndex();
        await writer.save("1", albums[1]!);
        await Promise.all([loseLeader(), writer.save("2", albums[2]!)]);
        await reader.createIndex();

        for (const [search, expected] of [
          [by("artist").equals("Ann & Co."), "0,1"],
          [by("artist").not.equals("zoë"), "0,1"],
          [by("title").matches("run"), "0,1"],
          [by("title").matches("butter*"), "2"],
          [by("title").matches("rein", { fuzzyMatching: true }), "0,1"],
          [by("title").matchesExactly("rain runs"), "1"],
          [by("year").between(2000, 2010), "1,2"],
          [by("genres").containsOneOf("hip-hop", "jazz"), "0,1"],
          [by("isLive").true(), "1"],
          [by("added").after(albums[1]!.added), "2"],
          [by("studio").inRadius((circle) => circle.origin(berlin).radius(10).km), "0,2"],
          [by("genres").contains("rock").and("year").gt(2000).or("isLive").true(), "1,2"],
        ] as const)
          assert.equal(String((await search.return.allIds()).sort()), expected, search.query);

        assert.deepEqual(
          Object.entries((await by("year").equals(1999).return.first())!).sort(),
          Object.entries(albums[0]!).sort(),
        );
        assert.deepEqual(await reader.search().sortAscending("title").return.allIds({ pageSize: 2 }), [
          "2",
          "1",
          "0",
        ]);
        assert.equal(await reader.search().return.maxId("added"), "2");
        await writer.remove("2");
        await writer.expireAt("1", new Date(Date.now() + 3_600_000));
        assert.equal(await reader.search().return.count(), 2);

        // A changed schema replaces the index.
        const changed = open(0, { ...fields, artist: { type: "text" } });
        await changed.createIndex();
        assert.equal(await changed.search().where("artist").matches("ann").return.count(), 2);
        await changed.dropIndex();
        await changed.dropIndex();
        await assert.rejects(reader.search().return.count(), /no such index/);
      } finally {
        await Promise.all(clients.map((client) => client.disconnect()));
      }
    }),
  );
