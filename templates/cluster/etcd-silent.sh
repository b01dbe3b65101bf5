# Prints the endpoints of an external etcd that do not answer in time, and nothing without curl.
# In: urls, ca, cert, key. With the certificate, etcd logs no refused connection.
set -f
for url in $urls; do
	{
		curl -q -gs --noproxy '*' --max-time 2 -o /dev/null --cacert "$ca" --cert "$cert" --key "$key" --url "$url/version"
		[ $? != 28 ] || echo "$url"
	} 2>/dev/null &
done
wait
