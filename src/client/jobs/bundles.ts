// Workers of release 0.5.0 pack up to 32 delayed jobs into one member of the schedule, a bundle: the JSON array of their
// due times and IDs. The jobs are pending at `kvorum:delayed` with one delivery, although they have not started. Workers
// of 0.4.0 never run them, so current workers write no bundles, and unpack those that they find.

/** A bundle's score is the first due time of its jobs, at most `dueTimeMax`, plus this offset. */
export const bundleScore = 8e15;
const dueTimeMax = 1e13;

/**
 * Defines `unpackBundles` for `claimJobs`. It spends `budget` first, so a worker starts no job while a bundle is left.
 * A full store needs its remaining memory to finish jobs, so there it unpacks only the bundles that are due. It must precede the
 * script's first write, after which ZADD is no longer refused.
 */
export const unpacking: string = `
local function bundleDueBy(time)
  -- A job with a delay of 250,000 years has a score in the same range.
  for skipped = 0, math.huge do
    local member = redis.call('ZRANGEBYSCORE', schedule, ${bundleScore}, ${bundleScore} + time, 'LIMIT', skipped, 1)[1]
    if not member or string.sub(member, 1, 1) == '[' then return member end
  end
end
local function unpackBundles()
  if not bundleDueBy(${dueTimeMax}) then return end
  local isFull = redis.pcall('ZADD', schedule, 'XX', 0, '') ~= 0
  while budget > 0 do
    local bundle = bundleDueBy(isFull and now or ${dueTimeMax})
    if not bundle then return end
    local dueTimes = cjson.decode(bundle)
    scheduleAll(dueTimes)
    redis.call('ZREM', schedule, bundle)
    budget = budget - #dueTimes / 2
  end
end`;
