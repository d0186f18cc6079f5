/** The advice for a DataNode whose directory is refused for good. It cannot know whether the cluster has all of its data. */
export const START_AS_NEW =
  "Start it with an empty data directory: it then joins as a new DataNode. Keep the old directory until you know that the cluster misses no data";
