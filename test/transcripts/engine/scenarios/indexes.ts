import { type Scenario, scenario } from "./scenario.ts";

/** The definitions of search indexes. Their content is not replicated. */
export const indexScenarios: readonly Scenario[] = [
  scenario(
    "definitions of indexes",
    12,
    `multi FT.CREATE h PREFIX 2 a: b: SCORE 0.5 STOPWORDS 1 the SCHEMA t TEXT WEIGHT 2 SORTABLE g TAG SEPARATOR | n NUMERIC p GEO
    multi FT.CREATE j ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE $.tags[*] AS tags TAG
    multi FT.CREATE h SCHEMA t TEXT ; FT.CREATE x SCHEMA t OTHER ; FT.CREATE x SCHEMA t TEXT t TAG ; FT.CREATE x ON LIST SCHEMA t TEXT
    multi FT.CREATE x SCHEMA v VECTOR FLAT 2 DIM 4 ; FT.CREATE x ON JSON SCHEMA $[ AS v TAG ; FT.CREATE <<70000:x>> SCHEMA t TEXT
    multi HSET a:1 t 'some text' n 1 ; JSON.SET d $ {"tags":["x"]} ; FT._LIST
    reload
    select 1
    multi FT.CREATE x SCHEMA t TEXT ; FT._LIST ; FT.DROPINDEX h ; FLUSHDB
    select 0
    multi FT._LIST ; SWAPDB 0 1 ; FT._LIST
    multi FLUSHALL ; FT._LIST`,
  ),
  scenario(
    "indexes that are dropped",
    12,
    `alone <<30:HSET a:# n # ; >>HSET b:1 n 1 ; SET a:text v ; KVORUM USER joe on ~b:* +@all
    alone FT.CREATE a PREFIX 1 a: SCHEMA n NUMERIC ; FT.CREATE b PREFIX 1 b: SCHEMA n NUMERIC ; FT.CREATE all SCHEMA n TAG
    multi FT.DROPINDEX missing ; FT.DROPINDEX all OTHER ; FT.DROPINDEX all ; DBSIZE
    multi KVORUM FOR joe FT.DROPINDEX a DD ; KVORUM FOR joe DEL b:1
    entry KVORUM FOR joe FT.DROPINDEX b DD
    multi FT.DROPINDEX a DD ; KEYS * ; FT._LIST`,
  ),
];
