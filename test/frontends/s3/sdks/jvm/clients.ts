/** The clients for Java and Kotlin. Scenario.java has their steps, and each client has a class that makes its calls. */
import type { Client } from "../client.ts";
import { build, type Project } from "./build.ts";

export const SDK_2: Project = {
  name: "aws-2",
  libraries: ["software.amazon.awssdk:s3:2.59.7"],
  sources: ["Sdk2Requests.java", "Sdk2.java", "Sdk2Async.java", "Tree.java"],
};
const SDK_2_CRT: Project = {
  name: "aws-2-crt",
  libraries: [...SDK_2.libraries, "software.amazon.awssdk.crt:aws-crt:0.50.0"],
  sources: ["Sdk2Requests.java", "Sdk2Async.java", "Sdk2Crt.java"],
};
const SDK_1: Project = { name: "aws-1", libraries: ["com.amazonaws:aws-java-sdk-s3:1.12.780"], sources: ["Sdk1.java"] };
const MINIO_8: Project = {
  name: "minio-8",
  libraries: ["io.minio:minio:8.5.17"],
  sources: ["Minio.java", "Minio8.java"],
  isSuperseded: true,
};
const MINIO_9: Project = {
  name: "minio-9",
  // Only Gradle finds the classes of OkHttp 5 by itself.
  libraries: ["io.minio:minio:9.0.4", "com.squareup.okhttp3:okhttp-jvm:5.5.1"],
  sources: ["Minio.java", "Minio9.java"],
};
const JCLOUDS: Project = { name: "jclouds", libraries: ["org.apache.jclouds.api:s3:2.7.0"], sources: ["Jclouds.java"] };
const KOTLIN: Project = { name: "kotlin", libraries: ["aws.sdk.kotlin:s3-jvm:1.8.9"], sources: ["KotlinSdk.kt"] };

function client(id: string, name: string, project: Project, className: string, more: Partial<Client>): Client {
  return {
    id,
    language: "Java",
    name,
    version: project.libraries[0].split(":")[2],
    ...more,
    async install({ cache, newest }) {
      const { java, version } = await build(project, cache, newest);
      return { command: [...java, "Scenario", className, ...(more.lacks ?? [])], version };
    },
  };
}

export const JVM_CLIENTS: readonly Client[] = [
  client("aws-java-2-sync", "AWS SDK 2, synchronous", SDK_2, "Sdk2", { isOnShortList: true }),
  client("aws-java-2-async", "AWS SDK 2, asynchronous", SDK_2, "Sdk2Async", { isOnShortList: true }),
  client("aws-java-2-crt", "AWS SDK 2, CRT", SDK_2_CRT, "Sdk2Crt", { isOnShortList: true }),
  client("aws-java-1", "AWS SDK 1", SDK_1, "Sdk1", { isOnShortList: true }),
  client("minio-java-8", "minio-java 8", MINIO_8, "Minio8", { isOnShortList: true }),
  client("minio-java-9", "minio-java 9", MINIO_9, "Minio9", { isOnShortList: true }),
  client("jclouds", "jclouds, with its API `s3`", JCLOUDS, "Jclouds", { lacks: ["tags", "versions"] }),
  client("aws-kotlin", "AWS SDK", KOTLIN, "KotlinSdk", { language: "Kotlin" }),
];
