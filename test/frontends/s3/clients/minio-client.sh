# MinIO's client mirrors trees, and takes back what it has done by deleting versions.
export MC_CONFIG_DIR=$PWD/config MC_QUIET=1 MC_NO_COLOR=1
export MC_HOST_q=${AWS_ENDPOINT_URL/:\/\//://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@}
mc mirror tree q/minio-client/tree
mc mirror q/minio-client/tree copy
diff -r tree copy
[ -z "$(mc diff tree q/minio-client/tree)" ]

mc version enable q/minio-client
mc cp tree/large q/minio-client/twice
echo second | mc pipe q/minio-client/twice
[ "$(mc cat q/minio-client/twice)" = second ]
mc undo q/minio-client/twice
mc cat q/minio-client/twice | cmp - tree/large
mc rb --force q/minio-client
