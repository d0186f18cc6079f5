/** Definitions of the gRPC services, built from embedded .proto texts. The npm packages would read files at run time. */
import type { ServiceDefinition } from "@grpc/grpc-js";
import { type AnyDefinition, fromJSON, type MessageTypeDefinition, type PackageDefinition } from "@grpc/proto-loader";
import protobuf from "protobufjs";
import descriptor, { type IDescriptorProto, type IFileDescriptorProto } from "protobufjs/ext/descriptor";
import healthText from "../../../../proto/grpc/health/v1/health.proto" with { type: "text" };
import reflectionText from "../../../../proto/grpc/reflection/v1/reflection.proto" with { type: "text" };
import clusterText from "../../../../proto/qdfs/v1/cluster.proto" with { type: "text" };
import filesText from "../../../../proto/qdfs/v1/files.proto" with { type: "text" };
import headText from "../../../../proto/qdfs/v1/head.proto" with { type: "text" };
import maintenanceText from "../../../../proto/qdfs/v1/maintenance.proto" with { type: "text" };
import sessionText from "../../../../proto/qdfs/v1/session.proto" with { type: "text" };
import { assert } from "../../../core/base/errors.ts";

const { FileDescriptorProto } = descriptor;

const QDFS_TEXTS: readonly string[] = [headText, sessionText, clusterText, maintenanceText, filesText];

function packageOf(texts: readonly string[], keepCase: boolean): PackageDefinition {
  const root = new protobuf.Root();
  for (const text of texts) protobuf.parse(text, root, { keepCase });
  return fromJSON(root.toJSON(), { longs: String, enums: String, defaults: true, oneofs: true, keepCase });
}

function serviceIn(definitions: PackageDefinition, name: string): ServiceDefinition {
  const service = definitions[name];
  assert(service !== undefined && !("format" in service), `the embedded protos define ${name}`);
  return service as ServiceDefinition;
}

export function healthService(): ServiceDefinition {
  return serviceIn(packageOf([healthText], false), "grpc.health.v1.Health");
}

/** v1, or v1alpha for older tools. Only the name differs. */
export function reflectionService(version: "v1" | "v1alpha"): ServiceDefinition {
  const text = reflectionText.replace("package grpc.reflection.v1;", `package grpc.reflection.${version};`);
  return serviceIn(packageOf([text], false), `grpc.reflection.${version}.ServerReflection`);
}

/** Everything that a server describes about itself. Names are as in the .proto files. */
export function describedPackages(): PackageDefinition {
  const packages = packageOf([...QDFS_TEXTS, healthText, reflectionText], true);
  // Each message type comes with the descriptors of all files, so one is enough.
  const described = Object.values(packages).find(isMessage);
  assert(described !== undefined, "the embedded protos define a message");
  return { described: { ...described, fileDescriptorProtos: described.fileDescriptorProtos.map(asProtocDoes) } };
}

function isMessage(definition: AnyDefinition): definition is MessageTypeDefinition<object, object> {
  return "fileDescriptorProtos" in definition;
}

/** protobufjs describes two things differently from protoc, which makes tools such as grpcurl refuse the whole file. */
function asProtocDoes(file: Buffer): Buffer {
  const described: IFileDescriptorProto = FileDescriptorProto.toObject(FileDescriptorProto.decode(file));
  for (const message of described.messageType ?? []) correct(message);
  return Buffer.from(FileDescriptorProto.encode(FileDescriptorProto.fromObject(described)).finish());
}

function correct({ field = [], nestedType = [], reservedRange = [] }: IDescriptorProto): void {
  // The end of a range is exclusive.
  for (const range of reservedRange) range.end = (range.end ?? 0) + 1;
  for (const nested of nestedType) {
    correct(nested);
    if (!nested.options?.mapEntry) continue;
    // The entries of `map<…> metadata` are of the type MetadataEntry, not Metadata.
    const map = field.find(({ name = "" }) => protobuf.util.ucFirst(name) === nested.name);
    assert(map?.name !== undefined, "entries belong to a map");
    nested.name = `${protobuf.util.ucFirst(protobuf.util.camelCase(map.name))}Entry`;
    map.typeName = nested.name;
  }
}
