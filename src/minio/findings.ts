/** What the check of a MinIO directory reports. */

/** Something that cannot be copied. It stops the copy, unless the user chooses to leave it out. */
export interface Obstacle {
  readonly kind: "object" | "bucket" | "setting" | "user" | "server";
  readonly name: string;
  readonly why: string;
}

export type OnObstacle = (obstacle: Obstacle) => void;

export function settingObstacle(bucket: string, setting: string, why: string): Obstacle {
  return { kind: "setting", name: `${setting} setting of ${bucket}`, why };
}
