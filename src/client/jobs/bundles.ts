// Workers of release 0.5.0 pack up to 32 delayed jobs into one member of the schedule, a bundle: the JSON array of their
// due times and IDs. The jobs are pending at `kvorum:delayed` with one delivery, although they have not started. Workers
// of 0.4.0 never run them, so current workers write no bundles, and unpack those that they find.

/** A bundle's score is the first due time of its jobs, at most `dueTimeMax`, plus this offset. */
export const bundleScore = 8e15;
const dueTimeMax = 1e13;

/**
 * Defines `unpackBundles` for `claimJobs`. It spends `budget` first, so a worker starts no job while a bundle is left.
 * A bundle takes as much memory as its unpacked jobs, so this also runs in a full store.
 */
export const unpacking: string = `
local function unpackBundles()
  local skipped = 0
  while budget > 0 do
    local member = redis.call('ZRANGEBYSCORE', schedule, ${bundleScore}, ${bundleScore + dueTimeMax}, 'LIMIT', skipped, 1)[1]
    if not member then return end
    -- A job with a delay of 250,000 years has a score in the same range.
    if string.sub(member, 1, 1) ~= '[' then skipped = skipped + 1
    else
      local dueTimes = cjson.decode(member)
      scheduleAll(dueTimes)
      redis.call('ZREM', schedule, member)
      budget = budget - #dueTimes / 2
    end
  end
end`;
