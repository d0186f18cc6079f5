apiVersion: v2
name: qdfs
description: A quorum-replicated, versioned file system with an S3 gateway
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.30.0-0"
