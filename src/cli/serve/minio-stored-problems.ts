/**
 * A move reports MinIO's stored settings together with its other obstacles. A start that is refused for its variables never gets
 * that far, so it looks them up here. Otherwise they would only come to light at the next attempt.
 */
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { isMinioVolume } from "../../host/minio/migration-record.ts";
import { checkServerConfig, readServerConfig } from "../../host/minio/server-config.ts";
import type { ServerSetup } from "../../host/minio/server-setup.ts";
import { openMinioDrives, readMoveRecords } from "../../host/minio/volume.ts";
import { formatObstacle } from "../output/migration-report.ts";
import { type GatewayFlags, gatewaySettingsOf } from "./gateway-command.ts";
import { servicesOf, setupOf } from "./minio-check.ts";
import { attempt } from "./minio-problems.ts";
import { isDirectoryList, type MinioSettings } from "./minio-settings.ts";

/** Empty unless the start would copy MinIO's data. The move itself reports settings that cannot be read. */
export async function findStoredProblems(
  volumes: readonly string[],
  flags: GatewayFlags,
  minio: MinioSettings,
): Promise<readonly QdfsError[]> {
  const own = attempt(ignoreFailure, () => gatewaySettingsOf(flags));
  const setup: ServerSetup = { ...setupOf(flags, process.env), ...servicesOf(minio, own) };
  const { parseMachineList } = await import("../../host/supervisor/machines/machine-list.ts");
  const problems: QdfsError[] = [];
  try {
    const roots = isDirectoryList(volumes) ? parseMachineList(volumes).flatMap(({ directories }) => directories) : volumes;
    const isDone = [...readMoveRecords(roots).values()].some(({ state }) => state === "done");
    const stored =
      isDone || !roots.some(isMinioVolume) ? undefined : await readServerConfig(openMinioDrives(roots), minio.kms?.key);
    if (stored !== undefined)
      checkServerConfig(stored, (obstacle) => void problems.push(new QdfsError("WRONG_STATE", formatObstacle(obstacle))), setup);
  } catch (error) {
    ignoreFailure(error);
  }
  return problems;
}
